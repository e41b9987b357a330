package engage.android

import engage.Session
import engage.Store
import engage.Worker
import engage.itemsOf
import engage.jsonOf
import engage.pick
import engage.step
import org.json.JSONArray
import org.json.JSONObject
import org.junit.Assert.assertEquals

/** Runs the real session and view queue through the steps that tests/conformance/README.md describes. */
internal class VirtualPhone : Store {
    private val stored = HashMap<String, String>()
    private val errors = mutableListOf<String>()
    private val thread = VirtualThread()
    private val worker = Worker(thread, thread.clock) { code, message -> errors.add("$code: $message") }
    private var scene = Scene("home")
    private var heldBack = listOf<String>()
    private var staleRef: Any? = null
    val renderer = ScriptedRenderer()
    val server = ScriptedServer(thread)
    val views = UserViews("ann", { "token" }, Drafts(this, worker.report), worker, renderer) {
        Session("http://127.0.0.1", "ann", JSONObject(), this, worker, it, server)
    }

    init {
        run("[{app: foreground}, {connection: open}]")
    }

    override fun get(key: String): String? = stored[key]

    override fun put(key: String, value: String) {
        stored[key] = value
    }

    fun run(steps: String) {
        for ((index, step) in JSONArray(steps).itemsOf<JSONObject>().withIndex()) {
            runCatching {
                apply(step)
                thread.runTasks()
                assertEquals(emptyList<String>(), errors)
            }.onFailure { throw AssertionError("step ${index + 1}, $step: ${it.message}", it) }
        }
    }

    private fun apply(step: JSONObject) {
        when (val name = step.keys().asSequence().single()) {
            "offer", "notice" -> server.send(messageOf(name, step.getJSONObject(name)))
            "withdraw" -> server.send(
                jsonOf("type" to name, "id" to step[name], "window" to "w", "reason" to "expired"),
            )
            "wait" -> thread.advance(step.getLong(name))
            "sleep" -> sleep(step.getLong(name))
            "set_clock" -> thread.wallClockErrorMs += step.getLong(name)
            "pong" -> server.pong(if (step[name] == "current") checkNotNull(latestPingRef()) else staleRef)
            "connection" -> if (step[name] == "open") connect() else server.dropConnection()
            "session" -> server.signOut()
            "app" -> setForeground(step[name] == "foreground")
            "keyboard" -> look(scene.copy(isKeyboardOpen = step[name] == "open"))
            "screen" -> look(scene.copy(screen = step.getString(name)))
            "hold_back" -> {
                heldBack = step.getJSONArray(name).itemsOf()
                look(scene)
            }
            "user" -> renderer.act(step.getString(name))
            "request" -> views.request(step.getString(name)) {}
            "button" -> renderer.post("request", "campaign" to step[name])
            "expect" -> expect(step.getJSONObject(name))
            else -> error("unknown step")
        }
    }

    private fun messageOf(type: String, fields: JSONObject): JSONObject {
        val message = JSONObject(fields.toString()).put("type", type)
            .put("payload", fields.pick("kind", "where", "except", "delay"))
            .put("at", thread.trueTimeMs - fields.optLong("age_ms"))
        if (type == "notice") return message
        val isSurvey = fields["kind"] == "survey"
        return message.put("window", "w")
            .put("step", fields.optInt("step", 1))
            .put("steps", fields.optInt("steps", if (isSurvey) 2 else 1))
            .put("settle_on", fields.optString("settle_on", if (isSurvey) "completed" else "shown"))
            .put("priority", fields.optInt("priority", if (fields.optBoolean("urgent")) 100 else 0))
    }

    private fun latestPingRef(): Any? = server.received.lastOrNull { it["type"] == "ping" }?.opt("ref")

    private fun sleep(ms: Long) {
        staleRef = latestPingRef()
        thread.sleptMs += ms
    }

    private fun connect() {
        if (!server.hasWaitingSocket) startConnecting()
        server.accept()
    }

    private fun startConnecting() {
        views.session.foreground()
        thread.runTasksUntil { server.hasWaitingSocket }
    }

    private fun setForeground(isInForeground: Boolean) {
        if (isInForeground) startConnecting()
        look(scene.copy(isInForeground = isInForeground, isResumed = isInForeground, isFocused = isInForeground))
        if (!isInForeground) views.session.background()
    }

    private fun look(next: Scene) {
        scene = next
        views.queue.look(scene) { id, _ -> id !in heldBack }
    }

    private fun expect(expected: JSONObject) {
        val reports = server.received.filter { it["type"] == "seen" || (it["type"] == "ack" && it.step == 0) }
        val actual = jsonOf(
            "view" to (renderer.offer?.get("id") ?: JSONObject.NULL),
            "locked" to renderer.isLocked,
            "has_input" to renderer.hasInput,
            "acked" to JSONArray(reports.map { it["id"] }.distinct()),
        )
        for (field in expected.keys()) assertEquals(field, expected[field], actual[field])
    }
}
