package engage.android

import engage.State
import org.junit.Assert.assertEquals
import org.junit.Test
import java.time.Duration

/** S5: it ends on time. */
class TtlTest : Phone() {
    @Test
    fun `a settled toast ends with its ttl, although the clock was set back`() {
        publish("Code", "kind: toast", "ttl: '10m'")
        start()
        waitForState("completed", "Code")
        moveClock(Duration.ofDays(-1))
        waitForOffers()
        waitForText("Code")
        sleep(Duration.ofMinutes(10))
        waitForNoView()
    }

    @Test
    fun `offline, ttl ends an untouched view, but not a begun survey`() {
        putCampaign("payload: $SURVEY, ttl: '10m'")
        start()
        typeDraft()
        publish("Pay", "kind: modal", "priority: 100, ttl: '5m', settle_on: completed")
        waitForText("Pay")
        val before = ChromiumWebView.count
        fault("kill")
        sleep(Duration.ofMinutes(20))
        waitForText("Why?")
        // The server's clock has not advanced, so it withdraws neither.
        fault("none")
        waitForDeferral("Pay")
        assertEquals(before + 1, ChromiumWebView.count)
        sendDraft()
    }

    @Test
    fun `a view does not appear for the first time after its window`() {
        publish("Late", "kind: modal, where: '/Reports'", "priority: 9, window: '10m'")
        publish("Due", "kind: modal, where: '/Reports'", "window: '1h'")
        start()
        listOf("Late", "Due").forEach(::waitForDeferral)
        sleep(Duration.ofMinutes(20))
        engage.setScreen("Reports")
        waitForText("Due")
        assertEquals("offered", delivery("Late")["state"])
    }

    @Test
    fun `ttl hides an app's own view, unless the user has started it`(): Unit = Desktop(user).use { desktop ->
        desktop.client.foreground()
        until("the desktop is connected") { desktop.state == State.OPEN }
        for (id in listOf("Code", "Form")) publish(id, fields = "ttl: '10m'")
        until("the desktop shows both") { desktop.views.size == 2 }
        desktop.client.ack(desktop.views.getValue("Code"), 0)
        desktop.client.markStarted(desktop.views.getValue("Form"))
        waitForState("completed", "Code")
        fault("kill")
        sleep(Duration.ofMinutes(20))
        until("a view has ended") { desktop.views.size < 2 }
        desktop.client.look().get()
        assertEquals(setOf("Form"), desktop.views.keys)
        desktop.errors.removeAll { it.startsWith("cannot_connect") }
    }
}
