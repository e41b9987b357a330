package engage

import okhttp3.Call
import okhttp3.Callback
import okhttp3.MediaType
import okhttp3.OkHttpClient
import okhttp3.Request
import okhttp3.RequestBody
import okhttp3.Response
import okio.BufferedSink
import org.json.JSONObject
import java.io.IOException

private const val RESPONSE_MAX_BYTES = 1L shl 20

/**
 * Returns a client whose calls fail only with an [IOException]. OkHttp rethrows any other exception on its own thread,
 * which ends an Android app. The system throws those for an invalid proxy setting, or if a firewall denies DNS.
 */
internal fun newHttpClient(): OkHttpClient = OkHttpClient.Builder().addInterceptor { chain ->
    try {
        chain.proceed(chain.request())
    } catch (error: RuntimeException) {
        throw IOException(error)
    }
}.build()

/**
 * Posts JSON, and passes the response's messages to `onMessages` on OkHttp's thread. A failure calls nothing, because
 * the caller keeps its messages until the server has responded to them.
 */
internal fun OkHttpClient.postMessages(url: String, json: JSONObject, onMessages: (List<JSONObject>) -> Unit) {
    val text = encodeJson(json)
    // These calls compile with both OkHttp 3 and 4.
    val body = object : RequestBody() {
        override fun contentType(): MediaType? = null

        override fun writeTo(sink: BufferedSink) {
            sink.writeUtf8(text)
        }
    }
    val callback = object : Callback {
        override fun onResponse(call: Call, response: Response) {
            // A captive portal can return anything.
            runCatching { response.use { parseMessages(it.peekBody(RESPONSE_MAX_BYTES).string()) } }
                .onSuccess(onMessages)
        }

        override fun onFailure(call: Call, e: IOException) {}
    }
    newCall(Request.Builder().url(url).post(body).build()).enqueue(callback)
}
