package engage

private const val NEVER_USED_MS = 30 * 24 * 3_600_000L

/** Reports the use of this device, so that the server offers deliveries where the user is (C51 to C53). */
internal class Usage(private val clock: Clock, private val connection: Connection) {
    private var lastUsedAt: Long? = null

    /** Whether the server has sent `report_use` on this connection, and no `used` has followed. */
    var isReportDue = false

    val idleMs: Long get() = lastUsedAt?.let { clock.now() - it } ?: NEVER_USED_MS

    fun markUsed() {
        lastUsedAt = clock.now()
        if (isReportDue) connection.send(jsonOf("type" to "used"))
        isReportDue = false
    }
}
