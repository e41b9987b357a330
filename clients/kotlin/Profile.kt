package engage

/**
 * The differences between the client of a plain [App] and that of an [ExtendedApp].
 *
 * Released apps rely on how the basic client behaves. For example, their `token` expects to run on the client's thread,
 * and may not be thread-safe. So each later change of behaviour has a name here, and applies only to the extended
 * profile.
 */
internal enum class Profile {
    BASIC,
    EXTENDED,
    ;

    val defersOffers: Boolean get() = this == EXTENDED
    val showsSeveralViews: Boolean get() = this == EXTENDED

    /** Whether a view that the user has started stays open when its quota fills (C45). */
    val finishesStartedViews: Boolean get() = this == EXTENDED

    /** Whether a failed write is reported as `storage`. Otherwise it is `internal`, or the constructor throws it. */
    val reportsStorageErrors: Boolean get() = this == EXTENDED
    val getsTokensOnOwnThread: Boolean get() = this == EXTENDED

    /** Whether stored messages get a token for their HTTP request, instead of waiting for the next connection. */
    val getsTokenToPost: Boolean get() = this == EXTENDED

    /** Whether `foreground` gets a new token, and reports an outage again. */
    val startsOverInForeground: Boolean get() = this == EXTENDED

    /** Whether a token for another user closes the client (C3). */
    val checksTokenSubject: Boolean get() = this == EXTENDED

    /** Whether a lasting token problem is reported once, instead of at each attempt. */
    val reportsTokenProblemOnce: Boolean get() = this == EXTENDED

    /** Whether an `error` that precedes the Close frame gives its cause, as a `bye` does. */
    val readsCloseCauseFromErrors: Boolean get() = this == EXTENDED

    /** Whether the client hides the views of a user who was signed out or erased, and connects again. */
    val reconnectsAfterUserLeft: Boolean get() = this == EXTENDED
}
