package engage.android

import engage.jsonOf
import org.junit.Assert.assertEquals
import org.junit.Test

/** Checks in virtual time what the library does with the user's input. */
class InputTest {
    private val phone = VirtualPhone()

    private fun askForReport() {
        phone.server.send(jsonOf("type" to "report_use"))
        phone.run("[{wait: 0}]")
    }

    private fun takeSent(): List<Any> = phone.server.received.map { it["type"] }.also { phone.server.received.clear() }

    private fun idleMs(): Int = phone.server.received.last { it["type"] == "hello" }.getInt("idle_ms")

    @Test
    fun `the hello has the time since the last use, which includes sleep`() {
        assertEquals(0, idleMs())
        phone.run("[{wait: 2000}, {connection: open}]")
        assertEquals(2000, idleMs())
        phone.views.markInput(Input.TAP)
        phone.run("[{sleep: 60000}, {wait: 500}, {connection: open}]")
        assertEquals(60_500, idleMs())
        phone.run("[{app: background}, {wait: 9000}, {app: foreground}, {connection: open}]")
        assertEquals(0, idleMs())
    }

    @Test
    fun `use is reported once, and only on the connection that asked`() {
        phone.views.markInput(Input.TAP)
        assertEquals(listOf("hello"), takeSent())
        askForReport()
        repeat(2) { phone.views.markInput(Input.KEY) }
        assertEquals(listOf("used"), takeSent())
        askForReport()
        phone.run("[{connection: open}]")
        phone.views.markInput(Input.TAP)
        assertEquals(listOf("hello"), takeSent())
    }

    @Test
    fun `the user's action is reported before its acks, and an automatic ack is no use`() {
        takeSent()
        askForReport()
        phone.run("[{offer: {id: one, kind: toast}}, {wait: 1100}, {withdraw: one}, {offer: {id: two, kind: toast}}]")
        assertEquals(listOf("ack"), takeSent())
        phone.run("[{user: close}]")
        assertEquals(listOf("used", "ack", "dismiss"), takeSent())
    }

    @Test
    fun `a rejected report is repeated at the next use`() {
        takeSent()
        askForReport()
        phone.views.markInput(Input.TAP)
        phone.server.send(jsonOf("type" to "error", "code" to "rate_limited", "message" to "", "retry" to true))
        phone.run("[{wait: 0}]")
        repeat(2) { phone.views.markInput(Input.TAP) }
        assertEquals(listOf("used", "used"), takeSent())
    }

    @Test
    fun `typing is use, but a restored draft is not`() {
        phone.run("[{offer: {id: nps, kind: survey, where: '/home'}}]")
        takeSent()
        askForReport()
        phone.run("[{user: type}]")
        assertEquals(listOf("used"), takeSent())
        askForReport()
        phone.run("[{screen: other}, {screen: home}, {expect: {has_input: true}}]")
        assertEquals(listOf("ack"), takeSent())
    }

    @Test
    fun `only a close releases the device's turn`() {
        phone.run("[{app: background}, {app: foreground}, {connection: open}]")
        assertEquals(listOf("hello", "hello"), takeSent())
        assertEquals(1, phone.server.closeFrames)
        phone.views.session.close()
        assertEquals(2, phone.server.closeFrames)
        assertEquals("""{"type":"visible","visible":false,"release":true}""", "${phone.server.received.single()}")
    }

    @Test
    fun `keys in the app prolong an urgent banner's lock`() {
        phone.run("[{offer: {id: pay, kind: banner, urgent: true}}, {wait: 900}]")
        phone.views.markInput(Input.KEY)
        phone.run("[{wait: 900}, {expect: {locked: true}}, {wait: 200}, {expect: {locked: false}}]")
    }
}
