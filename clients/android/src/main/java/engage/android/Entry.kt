// The state machine of a delivery or notice in the view queue. At most one entry is LOADING, ON_SCREEN or FINISHED.
//
// | From               | To        | When                                                                 |
// |--------------------|-----------|----------------------------------------------------------------------|
// | WAITING            | LOADING   | The queue opens the view                                             |
// | LOADING            | ON_SCREEN | The renderer reports `shown`                                         |
// | LOADING, ON_SCREEN | WAITING   | The queue displaces the view, or takes it off the screen             |
// | LOADING, ON_SCREEN | FINISHED  | The user completes or dismisses the view                             |
// | LOADING, ON_SCREEN | FAILED    | The host abandons the WebView                                        |
// | FAILED             | WAITING   | The screen changes, the app returns, or the user requests a campaign |
// | FINISHED           | CLOSED    | The view leaves the screen for any reason                            |
// | Any                | CLOSED    | The renderer reports `closed`, or a removed view delivers an answer  |
// | CLOSED             | WAITING   | An edit arrives for a view that was never shown                      |
package engage.android

import engage.Delivery

/** The unbroken time on screen after which a settled view counts as read. */
internal const val READ_MS = 5_000L

internal enum class ViewState {
    /** The view waits for its screen, its delay or its turn. */
    WAITING,

    /** The host is starting a WebView. The user cannot see the view yet. */
    LOADING,

    ON_SCREEN,

    /** The user has completed or dismissed the view. A thank-you message may still be on screen. */
    FINISHED,

    FAILED,

    CLOSED,
}

/** A delivery or notice in the view queue. */
internal class Entry(val delivery: Delivery) {
    val delay = Delay()
    val screenTime = ScreenTime()
    var state = ViewState.WAITING
        private set

    var wasShown = false
        private set

    /** Set for an urgent view, a requested view and the toast about a request. See Turns.kt. */
    var turn: Turn? = null

    /** Since when the urgent view has waited for a pause in the user's typing. */
    var awaitsPauseSinceMs: Long? = null

    /** Whether a view that [settles when shown][settlesWhenSeen] has had its second, or the user's action (S2). */
    var isSettled = false

    val isRead: Boolean get() = isSettled && screenTime.longestMs >= READ_MS

    /** Whether this is a survey that has been on screen, and has input, a finished step or stored answers. */
    val isBegun: Boolean get() = wasShown && delivery.kind == "survey" && (delivery.isStarted || delivery.hasProgress)

    val isDone: Boolean get() = state == ViewState.FINISHED || state == ViewState.CLOSED

    fun open() {
        state = ViewState.LOADING
        awaitsPauseSinceMs = null
    }

    fun show() {
        state = ViewState.ON_SCREEN
        wasShown = true
    }

    fun finish() {
        state = ViewState.FINISHED
    }

    fun fail() {
        state = if (isDone) ViewState.CLOSED else ViewState.FAILED
    }

    fun close() {
        state = ViewState.CLOSED
    }

    fun leaveScreen() {
        screenTime.interrupt()
        state = when (state) {
            ViewState.LOADING, ViewState.ON_SCREEN -> ViewState.WAITING
            ViewState.FINISHED -> ViewState.CLOSED
            ViewState.WAITING, ViewState.FAILED, ViewState.CLOSED -> state
        }
    }

    fun retryIfFailed() {
        if (state == ViewState.FAILED) state = ViewState.WAITING
    }

    /** An edit may have fixed a payload that the renderer rejected. */
    fun retryAfterEdit() {
        if (state == ViewState.CLOSED && !wasShown) state = ViewState.WAITING
    }
}
