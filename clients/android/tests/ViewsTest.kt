package engage.android

import android.content.Intent
import android.os.Looper
import engage.RequestResult
import org.junit.Assert.assertEquals
import org.junit.Assert.assertTrue
import org.junit.Test
import org.robolectric.Shadows.shadowOf
import org.robolectric.annotation.Config
import java.time.Duration
import java.util.concurrent.atomic.AtomicBoolean

class ViewsTest : Phone() {
    @Test
    @Config(sdk = [26, 35])
    fun `a survey is answered, and a WebView exists only while it is open`() {
        val before = ChromiumWebView.count
        start()
        waitForOffers()
        assertEquals(before, ChromiumWebView.count)
        putCampaign()
        val text = "\"); alert(1) // </script> \\/ 速い"
        typeDraft(text)
        assertTrue(
            page.view.webViewClient.shouldOverrideUrlLoading(page.view, null as android.webkit.WebResourceRequest?),
        )
        sendDraft(text)
        waitForText("Thank you!")
        tap("Close")
        waitForNoView()
        until("only the device ID is stored") { storedFiles().size == 1 }
    }

    @Test
    fun `a survey survives the end of the WebView's process, an edit and a snooze`() {
        putCampaign("payload: $SURVEY, snooze: 1s")
        start()
        typeDraft()
        assertTrue(page.view.webViewClient.onRenderProcessGone(page.view, null))
        assertNoView()
        waitForText("Why?")
        putCampaign("payload: ${SURVEY.replace("Why?", "Why? Be brief.")}, snooze: 1s")
        waitForText("Be brief.")
        val snoozed = page
        tap("Close")
        until("the survey has closed") { snoozed !in ChromiumWebView.open }
        sendDraft()
    }

    @Test
    fun `a missing, old or hanging WebView is reported and acks nothing`() {
        ChromiumWebView.version = null
        publish("News")
        start()
        takeError("no_webview: cannot show News: No WebView installed")
        ChromiumWebView.version = 104
        engage.setScreen("Second")
        takeError("no_webview: cannot show News: the WebView has version 104")
        ChromiumWebView.version = 105
        ChromiumWebView.isHanging = true
        engage.setScreen("Third")
        repeat(3) {
            until("a WebView loads") { ChromiumWebView.open.isNotEmpty() }
            shadowOf(Looper.getMainLooper()).idleFor(Duration.ofSeconds(16))
        }
        takeError("renderer: cannot show News: the WebView did not start")
        waitForDeferral("News")
        assertEquals("offered", delivery("News")["state"])
        ChromiumWebView.isHanging = false
        engage.setScreen("Fourth")
        waitForState("completed", "News")
    }

    @Test
    fun `views follow the screen and their delay, and free their group meanwhile`() {
        publish("Later", "kind: banner, delay: 3600", "priority: 9, group: prompts")
        publish("Settings", "kind: banner, where: '/Settings'")
        publish(
            "Soon",
            "kind: banner, delay: 1, except: ['/Checkout/*', '/Settings']",
            "settle_on: completed, group: prompts",
        )
        start { setScreen("Checkout") }
        listOf("Later", "Settings", "Soon").forEach(::waitForDeferral)
        assertNoView()
        engage.setScreen("Home")
        waitForText("Soon")
        engage.setScreen("Settings")
        waitForText("Settings")
        waitForDeferral("Soon")
        engage.setScreen("Checkout/Pay")
        waitForNoView()
        assertEquals("offered", delivery("Later")["state"])
    }

    @Test
    fun `the filter holds back a delivery and a notice, but not an open view`() {
        val isAllowed = AtomicBoolean(true)
        publish("First")
        start { setViewFilter { _, _ -> isAllowed.get() } }
        waitForText("First")
        isAllowed.set(false)
        publish("Notice", fields = "mode: fire_and_forget")
        publish("Second", "kind: modal", "priority: 1")
        waitForDeferral("Second")
        tap("Close")
        waitForNoView()
        isAllowed.set(true)
        engage.look()
        waitForText("Second")
        tap("Close")
        waitForText("Notice")
    }

    @Test
    fun `a settled banner returns after a more urgent one, and a capped offer waits deferred`() {
        api("PUT", "/v1/settings", "{cap: {max: 1, per: '1d'}}")
        try {
            publish("Sale")
            start()
            waitForState("completed", "Sale")
            putCampaign()
            waitForDeferral()
            publish("Outage", fields = "priority: 9")
            for (title in listOf("Outage", "Sale")) {
                waitForText(title)
                tap("Close")
            }
            waitForState("shown")
        } finally {
            api("PUT", "/v1/settings", "{cap: null}")
        }
    }

    @Test
    fun `a test displaces a survey, which returns with its input and outlasts a filled quota`() {
        startWithDraft()
        api("PUT", "/v1/campaigns/$user-2", "{engagement: {payload: {kind: banner, title: Trial}}, audience: listed}")
        api("POST", "/v1/campaigns/$user-2/test", "{user: $user}")
        waitForText("Trial")
        tap("Close")
        waitForText("Why?")
        Harness.call(
            "inject",
            "{type: withdraw, id: $user, window: '${delivery()["window"]}', reason: moved, may_finish: true}",
        )
        waitForOffers()
        sendDraft()
    }

    @Test
    fun `a request opens a campaign on any screen, and a failed button shows a toast`() {
        publish("Ask", "kind: banner, buttons: [{text: Yes, request: $user}]")
        start { setLanguage("de") }
        waitForText("Ask")
        tap("Yes")
        waitForText("Das ist gerade nicht verfügbar.")
        sleep(Duration.ofSeconds(10))
        engage.look()
        waitForNoView()
        putCampaign(
            "payload: {kind: modal, title: Feedback, where: '/Elsewhere'}",
            "on_request: once, automatic: false",
        )
        engage.setViewFilter { _, _ -> false }
        val results = mutableListOf<RequestResult>()
        engage.request(user) { results.add(it) }
        waitForState("completed")
        engage.request(user) { results.add(it) }
        until("both results") { results.size == 2 }
        assertEquals(listOf(RequestResult.OFFERED, RequestResult.COMPLETED), results)
    }

    @Test
    fun `a link goes to the app's handler, or else to the system`() {
        val handled = mutableListOf<String>()
        start { setLinkHandler { _, url -> url == "/plans" && handled.add(url) } }
        for ((index, url) in listOf("acme://settings", "/plans", "/unknown").withIndex()) {
            publish("Link$index", "kind: banner, buttons: [{text: Go, href: '$url'}]")
            waitForText("Link$index")
            tap("Go", "link")
            waitForNoView()
        }
        val intent = shadowOf(application).nextStartedActivity
        assertEquals(listOf(Intent.ACTION_VIEW, "acme://settings"), listOf(intent.action, intent.dataString))
        assertEquals(listOf("/plans"), handled)
        takeError("open_url: cannot open /unknown: the link is relative")
    }
}
