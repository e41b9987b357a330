package engage.android

import engage.data
import engage.jsonOf
import engage.step
import org.json.JSONObject
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertNull
import org.junit.Assert.assertTrue
import org.junit.Before
import org.junit.Test

private const val OWN = "the phone's answers"
private const val MERGED = "the merged answers"

/** The server merges a device's offline answers with those of another device, and the stored answers win. */
class MergeTest {
    private val phone = VirtualPhone()
    private val server = phone.server
    private val renderer = phone.renderer

    @Before
    fun openSurvey() {
        phone.run("[{offer: {id: nps, kind: survey, steps: 4}}, {expect: {view: nps}}]")
        server.otherDeviceStep = 2
    }

    private fun runTasks() = phone.run("[{wait: 0}]")

    private fun answer(type: String, step: Int) {
        renderer.post(type, "step" to step, "data" to OWN)
        runTasks()
    }

    private fun answerOffline(type: String, step: Int) {
        phone.run("[{connection: lost}]")
        answer(type, step)
        phone.run("[{connection: open}]")
    }

    private fun closeView() {
        renderer.post("closed")
        runTasks()
    }

    private fun sendProgress(step: Int = 2) {
        server.send(jsonOf("type" to "progress", "id" to "nps", "window" to "w", "step" to step, "data" to MERGED))
        runTasks()
    }

    private fun sendOffer() = phone.run("[{offer: {id: nps, kind: survey, steps: 4, step: 3, data: \"$MERGED\"}}]")

    private fun confirmLatest() {
        server.confirmLatest()
        runTasks()
    }

    private fun assertMerged(step: Int, message: JSONObject?) =
        assertEquals(listOf(step, MERGED), listOf(message?.step, message?.data))

    private fun assertOverruled() {
        assertMerged(2, renderer.progress)
        assertTrue(checkNotNull(renderer.progress).optBoolean("overrules"))
        // A new WebView gets the merged answers too.
        renderer.post("ready")
        runTasks()
        assertMerged(3, renderer.offer)
    }

    @Test
    fun `progress at a lower step applies after the confirm`() {
        answerOffline("step", 3)
        sendProgress()
        assertOverruled()
    }

    @Test
    fun `progress at a lower step waits for the confirm`() {
        server.holdsConfirms = true
        answer("step", 3)
        sendProgress()
        assertNull(renderer.progress)
        confirmLatest()
        assertOverruled()
    }

    @Test
    fun `only the first progress overrules`() {
        answerOffline("step", 3)
        sendProgress()
        sendProgress(3)
        assertMerged(3, renderer.progress)
        assertFalse(checkNotNull(renderer.progress).has("overrules"))
    }

    @Test
    fun `the confirm of a replaced ack overrules nothing`() {
        server.holdsConfirms = true
        answer("step", 2)
        val replacedRef = server.received.last { it["type"] == "ack" }["ref"]
        answer("step", 3)
        server.send(
            JSONObject("{type: confirm, id: nps, window: w, step: 2, state: in_progress, stored: false}")
                .put("ref", replacedRef),
        )
        sendProgress()
        assertNull(renderer.progress)
    }

    @Test
    fun `an unsettled completion returns with the progress`() {
        answerOffline("complete", 4)
        sendProgress()
        closeView()
        assertMerged(3, renderer.offer)
    }

    @Test
    fun `an unsettled completion returns with the new offer`() {
        answerOffline("complete", 4)
        sendOffer()
        closeView()
        assertMerged(3, renderer.offer)
    }

    @Test
    fun `an unsettled completion returns with an offer that precedes the confirm`() {
        server.holdsConfirms = true
        answer("complete", 4)
        closeView()
        sendOffer()
        assertNull(renderer.offer)
        confirmLatest()
        assertMerged(3, renderer.offer)
    }

    @Test
    fun `an unsettled dismissal returns with the new offer`() {
        answerOffline("dismiss", 3)
        closeView()
        assertNull(renderer.offer)
        sendOffer()
        assertMerged(3, renderer.offer)
    }
}
