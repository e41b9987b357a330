package engage.android

import org.json.JSONArray
import org.json.JSONObject
import java.util.concurrent.CompletableFuture
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.TimeUnit
import kotlin.concurrent.thread

/** Calls harness.mjs, which ends with this process. */
object Harness {
    val pages = ConcurrentHashMap<Int, (String) -> Unit>()
    private val process = ProcessBuilder(
        "node",
        "tests/harness.mjs",
    ).redirectError(ProcessBuilder.Redirect.INHERIT).start()
    private val replies = ConcurrentHashMap<Int, CompletableFuture<JSONObject>>()

    init {
        thread(isDaemon = true) {
            process.inputStream.bufferedReader().forEachLine {
                val line = JSONObject(it)
                replies[line.optInt("ref")]?.complete(line)
                    ?: pages[line.getInt("page")]?.invoke(line.getString("text"))
            }
        }
    }

    fun call(vararg call: Any?): Any? {
        val reply = CompletableFuture<JSONObject>()
        synchronized(this) {
            replies[replies.size + 1] = reply
            process.outputStream.write("${JSONArray(listOf(replies.size, *call))}\n".toByteArray())
            process.outputStream.flush()
        }
        val line = reply.get(2, TimeUnit.MINUTES)
        check(!line.has("error")) { line["error"] }
        return line.opt("result")
    }
}
