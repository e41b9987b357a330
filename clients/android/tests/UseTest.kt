package engage.android

import android.view.KeyEvent
import android.view.MotionEvent
import engage.State
import org.junit.Assert.assertEquals
import org.junit.Assert.assertSame
import org.junit.Test
import org.robolectric.annotation.Config

/** S1: a delivery stays with its user. */
class UseTest : Phone() {
    private var probes = 0

    private fun touch() = decor.dispatchTouchEvent(MotionEvent.obtain(0, 0, MotionEvent.ACTION_DOWN, 300f, 900f, 0))

    private fun pressKey() = decor.dispatchKeyEvent(KeyEvent(KeyEvent.ACTION_DOWN, KeyEvent.KEYCODE_A))

    private fun withDesktop(test: (Desktop) -> Unit) = Desktop(user).use { desktop ->
        desktop.client.foreground()
        until("the desktop is connected") { desktop.state == State.OPEN }
        test(desktop)
    }

    /** Publishes an offer that the phone would defer and the desktop would show, and returns which one got it. */
    private fun findTurn(desktop: Desktop): String {
        val id = "probe-${++probes}"
        publish(id, "kind: custom")
        until("a device has $id") { desktop.views.containsKey(id) || delivery(id).optJSONObject("waits") != null }
        val device = if (desktop.views.containsKey(id)) "desktop" else "phone"
        api("DELETE", "/v1/users/$user/engagements/$id")
        return device
    }

    private fun waitForTurn(device: String, desktop: Desktop, use: () -> Unit) = until("the $device has the turn") {
        use()
        settle()
        findTurn(desktop) == device
    }

    @Test
    fun `new offers follow the user's touches and keys, but not a reconnect`() {
        start()
        waitForOffers()
        withDesktop { desktop ->
            assertEquals("desktop", findTurn(desktop))
            changeNetwork()
            assertEquals("desktop", findTurn(desktop))
            waitForTurn("phone", desktop) { touch() }
            waitForTurn("desktop", desktop) { desktop.client.markUsed() }
            waitForTurn("phone", desktop) { pressKey() }
        }
    }

    @Test
    fun `a survey stays on the phone through an app switch, and moves after a sign-out`() = withDesktop { desktop ->
        start()
        waitForDevices(2)
        putCampaign()
        typeDraft()
        val offers = delivery()["offers"]
        screen.pause().stop()
        settle()
        screen.restart().resume().windowFocusChanged(true)
        waitForOpenConnection()
        assertEquals(offers, delivery()["offers"])
        engage.setUser(null)
        until("the desktop shows the survey") { desktop.views.containsKey(user) }
    }

    @Test
    @Config(sdk = [26, 35])
    fun `the app still gets its input, and its callback returns when the library stops`() {
        start()
        val events = mutableListOf<String>()
        activity.field.setOnTouchListener { _, _ -> events.add("touch") }
        activity.field.setOnKeyListener { _, _, _ -> events.add("key") }
        activity.field.requestFocus()
        val callback = activity.window.callback
        screen.pause().resume()
        settle()
        assertSame(callback, activity.window.callback)
        touch()
        pressKey()
        assertEquals(listOf("touch", "key"), events)
        engage.close()
        assertSame(activity, activity.window.callback)
    }

    private fun changeNetwork() {
        val connections = Harness.call("connections")
        onNewNetwork()
        until("the phone has reconnected") { Harness.call("connections") != connections }
        waitForOpenConnection()
    }

    /** An offer would depend on the turn, and a request would count as use. */
    private fun waitForOpenConnection() {
        engage.track("connected")
        until("the event is confirmed") { !isStored("connected") }
    }
}
