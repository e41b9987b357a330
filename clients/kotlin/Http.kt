package engage

import okhttp3.OkHttpClient
import java.io.IOException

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
