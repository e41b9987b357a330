package engage.android

import engage.State
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Test
import org.robolectric.shadows.ShadowSystemClock
import java.time.Duration

/** S3: nothing stale opens. */
class SleepTest : Phone() {
    @Test
    fun `a view that was withdrawn during a sleep does not open, and a due one does`() {
        publish("Stale", "kind: modal, where: '/Reports'", "priority: 9")
        publish("Due", "kind: modal, where: '/Reports'")
        start()
        listOf("Stale", "Due").forEach(::waitForDeferral)
        val before = ChromiumWebView.count
        fault("stall")
        api("DELETE", "/v1/users/$user/engagements/Stale")
        sleep(Duration.ofHours(2))
        engage.setScreen("Reports")
        settle()
        assertNoView()
        fault("none")
        waitForText("Due")
        assertEquals(before + 1, ChromiumWebView.count)
    }

    @Test
    fun `a sleep that only the system counts replaces a dead socket`() {
        start()
        waitForOffers()
        fault("half-open")
        publish("News")
        ShadowSystemClock.simulateDeepSleep(Duration.ofHours(2))
        waitForText("News")
    }

    @Test
    fun `a begun survey returns offline after a sleep`() {
        putCampaign("payload: ${SURVEY.replace("kind: survey", "kind: survey, where: '/Reports'")}")
        start { setScreen("Reports") }
        typeDraft()
        fault("kill")
        engage.setScreen("Home")
        waitForNoView()
        sleep(Duration.ofHours(2))
        engage.setScreen("Reports")
        waitForText("Why?")
        fault("none")
        sendDraft()
    }

    @Test
    fun `a notice that lay in the socket for over a minute does not open`() {
        start()
        waitForOffers()
        val before = ChromiumWebView.count
        fault("stall")
        publish("Old", fields = "mode: fire_and_forget")
        sleep(Duration.ofMinutes(2))
        fault("none")
        publish("Due")
        waitForText("Due")
        publish("New", fields = "mode: fire_and_forget")
        tap("Close")
        waitForText("New")
        assertEquals(before + 2, ChromiumWebView.count)
    }

    @Test
    fun `a sign-out at the server removes a notice`() {
        start()
        waitForOffers()
        publish("Code", fields = "mode: fire_and_forget")
        waitForText("Code")
        getToken = { null }
        api("POST", "/v1/users/$user/sign-out")
        waitForNoView()
        takeError("unauthorized")
    }

    @Test
    fun `an app with its own views gets a waiting offer only after the confirmation`() = Desktop(user).use { desktop ->
        desktop.isAllowed = false
        desktop.client.foreground()
        until("the desktop is connected") { desktop.state == State.OPEN }
        publish("News")
        waitForDeferral("News")
        fault("stall")
        sleep(Duration.ofHours(2))
        desktop.isAllowed = true
        desktop.client.look().get()
        assertFalse(desktop.views.containsKey("News"))
        fault("none")
        until("the desktop shows the offer") { desktop.views.containsKey("News") }
    }
}
