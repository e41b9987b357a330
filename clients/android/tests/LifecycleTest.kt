package engage.android

import android.app.Application
import engage.RequestResult
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertSame
import org.junit.Assert.assertTrue
import org.junit.Test
import org.robolectric.RuntimeEnvironment
import org.robolectric.annotation.Config
import java.lang.reflect.Modifier
import java.util.Collections
import java.util.IdentityHashMap
import java.util.concurrent.atomic.AtomicInteger

class LifecycleTest : Phone() {
    @Test
    @Config(sdk = [26, 35])
    fun `a survey survives a rotation without a new connection, and no Activity leaks`() {
        startWithDraft()
        val first = activity
        assertTrue(isReachable(first))
        val connections = Harness.call("connections")
        RuntimeEnvironment.setQualifiers("+land")
        screen.recreate().windowFocusChanged(true)
        waitForText("Why?")
        assertSame(activity, page.view.context)
        assertFalse(isReachable(first))
        sendDraft()
        assertEquals(connections, Harness.call("connections"))
        screen.pause().stop().destroy()
        assertNoView()
        assertFalse(isReachable(activity))
    }

    @Test
    fun `a view opens only in a resumed, focused Activity that is not excluded`() {
        start { setActivityFilter { it !is PaymentActivity } }
        screen.windowFocusChanged(false)
        putCampaign()
        waitForState("offered")
        waitForOffers()
        assertNoView()
        screen.pause().windowFocusChanged(true)
        settle()
        assertNoView()
        screen.resume()
        typeDraft()
        screen.pause()
        val opened = page
        open(DialogActivity::class.java).pause()
        waitForOffers()
        assertSame(opened, page)
        val payment = open(PaymentActivity::class.java)
        waitForDeferral()
        assertNoView()
        payment.pause()
        screen.resume()
        sendDraft()
    }

    @Test
    fun `the background posts events without a socket, and a new network replaces a dead one`() {
        putCampaign(options = "trigger: {event: synced}")
        start()
        waitForDevices(1)
        screen.pause().stop()
        waitForDevices(0)
        engage.track("synced")
        until("the event is confirmed") { !isStored("synced") }
        waitForDevices(0)
        screen.restart().resume().windowFocusChanged(true)
        waitForState("shown")
        until("the ack is confirmed") { !isStored("\"ack\"") }
        fault("half-open")
        getToken = { error("the app's server is down") }
        onNewNetwork()
        takeError("no_token")
        waitForOffers()
    }

    @Test
    @Config(sdk = [26, 35])
    fun `another process neither connects nor stores`() {
        application.applicationInfo.processName = "another"
        getToken = { error("a token was requested") }
        start()
        engage.track("checkout")
        takeError("disabled: track: Engage runs only in the app's main process")
        assertEquals(0, storedFiles().size)
    }

    @Test
    fun `a post in the background replaces a rejected token`() {
        putCampaign(options = "trigger: {event: synced}")
        val valid = getToken
        val calls = AtomicInteger()
        getToken = { if (calls.incrementAndGet() == 1) "not a token" else valid(it) }
        start(null)
        screen.pause().stop()
        engage.setUser(user)
        engage.track("synced")
        until("the event is confirmed") { !isStored("synced") }
        assertEquals(2, calls.get())
    }

    @Test
    fun `the background posts more events than one batch holds`() {
        putCampaign(options = "trigger: {event: synced, count: 40}")
        start(null)
        screen.pause().stop()
        engage.setUser(user)
        repeat(40) { engage.track("synced") }
        settle()
        until("all events are confirmed") { !isStored("synced") }
        screen.restart().resume().windowFocusChanged(true)
        waitForState("shown")
    }

    @Test
    fun `another user's token closes the client, and the events stay stored`() {
        val valid = getToken
        startWithDraft()
        screen.pause().stop()
        waitForDevices(0)
        fault("kill")
        engage.track("checkout")
        getToken = { Harness.call("token", "$user-colleague", user) as String }
        screen.restart().resume().windowFocusChanged(true)
        takeError("other_user")
        assertEquals(listOf(true, false), listOf("checkout", DRAFT).map(::isStored))
        assertNoView()
        fault("none")
        getToken = valid
        engage.setUser(user)
        until("the event is confirmed") { !isStored("checkout") }
    }

    @Test
    fun `a token that stays rejected is reported once, and a null token closes the client`() {
        val valid = getToken
        val calls = AtomicInteger()
        getToken = { if (calls.incrementAndGet() < 4) "not a token" else null }
        start()
        takeError("unauthorized: the client has closed")
        takeError("unauthorized")
        getToken = valid
        engage.setUser(user)
        waitForOffers()
    }

    @Test
    fun `the app's mistakes are reported and never thrown`() {
        start(url = "engage.example")
        takeError("disabled: \"engage.example\" is not")
        start(null)
        var result: RequestResult? = null
        engage.request("feedback") { result = it }
        takeError("no_user")
        assertEquals(RequestResult.FAILED, result)
        engage.setUser(user)
        for (value in listOf(Double.NaN, Any(), mutableListOf<Any>().apply { add(this) })) {
            engage.track("checkout", mapOf("total" to value))
            takeError("invalid_event")
        }
        engage.track(null)
        takeError("invalid_event")
        engage.track("checkout", mapOf("url" to "/".repeat(4000)))
        engage.track("checkout", mapOf("url" to "/".repeat(4096)))
        takeError("too_large")
        engage.setActivityFilter { error("a bug in the app") }
        takeError("internal: the activity filter failed")
        engage.request("feedback") { error("a bug in the app") }
        takeError("internal: java.lang.IllegalStateException: a bug in the app")
        until("the event is confirmed") { !isStored("checkout") }
    }

    /** Searches the library's own objects. A weak reference would not work, because Robolectric retains Activities. */
    private fun isReachable(target: Any): Boolean {
        val seen = Collections.newSetFromMap(IdentityHashMap<Any, Boolean>())
        fun reaches(value: Any?): Boolean = when {
            value === target -> true
            value == null || value is Phone || value is Application || !seen.add(value) -> false
            value is android.view.View -> reaches(value.context)
            value is Map<*, *> -> (value.keys + value.values).any(::reaches)
            value is Collection<*> -> value.any(::reaches)
            !value.javaClass.name.startsWith("engage.") -> false
            else -> value.javaClass.declaredFields.filterNot { Modifier.isStatic(it.modifiers) }
                .any { it.trySetAccessible() && reaches(it.get(value)) }
        }
        return onLibraryThread { reaches(engage) }
    }
}
