package engage.android

import org.junit.Assert.assertEquals
import org.junit.Test

class ViewRulesTest {
    @Test
    fun `patterns match screens`() {
        val cases = listOf(
            Triple("/Settings", "Settings", true),
            Triple("/Settings", "/Settings/", true),
            Triple("/settings", "Settings", false),
            Triple("/", "", true),
            Triple("/reports/*", "reports", true),
            Triple("/reports/*", "reportsX", false),
            Triple("/*/edit/*/x", "a/edit/b/x", true),
            Triple("/ab*ba", "aba", false),
            Triple("/%C3%BCber+uns", "über+uns", true),
            Triple("/a%2Fb", "a/b", false),
            Triple("/100%", "100%", true),
            Triple("/Settings?tab=1", "Settings", false),
            Triple("/" + "*a".repeat(200) + "b", "a".repeat(2000), false),
        )
        for ((pattern, screen, expected) in cases) {
            assertEquals(
                "$pattern on $screen",
                expected,
                matchesScreen(pattern, screen),
            )
        }
    }

    @Test
    fun `a delay pauses with the app, restarts on another screen, and ends once`() {
        val delay = Delay()
        fun leftAt(nowMs: Long, isMatching: Boolean = true, isResumed: Boolean = true) =
            delay.count(10, isMatching, isResumed, nowMs)
        assertEquals(listOf(10L, 6L, 6L), listOf(leftAt(0), leftAt(4, isResumed = false), leftAt(50)))
        assertEquals(listOf(10L, 10L, 0L), listOf(leftAt(52, isMatching = false), leftAt(60), leftAt(70)))
        assertEquals(listOf(0L, 0L), listOf(leftAt(80, isMatching = false), leftAt(81)))
    }
}
