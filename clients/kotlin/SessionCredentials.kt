package engage

/** The result of asking the app for a token. */
internal enum class Renewal {
    RENEWED,

    /** The app's call threw or timed out. The previous token, if any, stays. */
    FAILED,
    SIGNED_OUT,

    /** The token's subject differs from that of the session's first token (C3). */
    OTHER_USER,
}

/** Holds a session's token, gets the next one from the app, and reports problems with either. */
internal class SessionCredentials(
    private val worker: Worker,
    private val profile: Profile,
    private val getToken: () -> String?,
) {
    var token: String? = null
        private set

    /** Whether the next connection asks the app for a token first. */
    var needsRenewal = true

    private val tokens = Tokens(worker, getToken)
    private var firstSubject: String? = null
    private var isAppFailing = false
    private var rejectionsSinceWelcome = 0

    /** Asks the app for a token. The result is discarded if `isWanted` returns false by then. */
    fun renew(isWanted: () -> Boolean, onResult: (Renewal) -> Unit) {
        fun finish(result: Result<String?>) {
            if (isWanted()) onResult(store(result))
        }
        if (profile.getsTokensOnOwnThread) tokens.fetch(::finish) else finish(runCatching(getToken))
    }

    fun discard() {
        token = null
        needsRenewal = true
    }

    /** Call it when the server has closed a connection because of its token (C29). */
    fun rejected(code: String, reason: String) {
        discard()
        rejectionsSinceWelcome++
        // The first rejection is usually an expiry, which the next token fixes.
        if (rejectionsSinceWelcome == 2 && profile.reportsTokenProblemOnce) worker.report(code, reason)
    }

    fun accepted() {
        rejectionsSinceWelcome = 0
    }

    private fun store(result: Result<String?>): Renewal {
        val error = result.exceptionOrNull()
        if (error != null) {
            val isReported = isAppFailing && profile.reportsTokenProblemOnce
            isAppFailing = true
            if (!isReported) worker.report("no_token", error.toString())
            return Renewal.FAILED
        }
        val next = result.getOrNull() ?: return Renewal.SIGNED_OUT
        if (profile.checksTokenSubject && isForOtherUser(next)) return Renewal.OTHER_USER
        token = next
        needsRenewal = false
        isAppFailing = false
        return Renewal.RENEWED
    }

    private fun isForOtherUser(next: String): Boolean {
        val subject = subjectOf(next) ?: return false
        if (firstSubject == null) firstSubject = subject
        return subject != firstSubject
    }
}
