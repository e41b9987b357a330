package engage.android

import net.bytebuddy.agent.ByteBuddyAgent
import net.bytebuddy.agent.builder.AgentBuilder
import net.bytebuddy.asm.Advice
import net.bytebuddy.description.method.MethodDescription
import net.bytebuddy.matcher.ElementMatcher
import net.bytebuddy.matcher.ElementMatchers.isConstructor
import net.bytebuddy.matcher.ElementMatchers.isPublic
import net.bytebuddy.matcher.ElementMatchers.nameMatches
import net.bytebuddy.matcher.ElementMatchers.named
import net.bytebuddy.matcher.ElementMatchers.namedOneOf
import net.bytebuddy.matcher.ElementMatchers.none
import java.util.function.BiConsumer

/** Reports a thread's use of files and the network, as StrictMode does on a device. It instruments the JDK's classes. */
object IoWatcher {
    private const val LISTENER_KEY = "engage.ioListener"
    private const val FILE_METHODS =
        "exists|is(File|Directory|Hidden)|can(Read|Write|Execute)|length|lastModified|list.*|" +
            "create.*|mkdirs?|delete.*|renameTo|set.*"

    private val watchedMethods = mapOf<String, ElementMatcher<MethodDescription>>(
        "java.io.File" to nameMatches(FILE_METHODS),
        "java.io.FileInputStream" to isConstructor(),
        "java.io.FileOutputStream" to isConstructor(),
        "java.io.RandomAccessFile" to isConstructor(),
        "java.nio.file.Files" to isPublic(),
        "java.nio.channels.FileChannel" to named("open"),
        "java.nio.channels.SocketChannel" to named("open"),
        "java.net.InetAddress" to named("getAllByName"),
        "java.net.Socket" to namedOneOf("bind", "connect"),
        "java.net.DatagramSocket" to namedOneOf("bind", "connect", "send"),
    )

    /** Runs the action, and returns the paths under `folder` and the network classes that this thread has used. */
    fun record(folder: String, action: () -> Unit): Set<String> {
        val thread = Thread.currentThread()
        val used = mutableSetOf<String>()
        val instrumentation = ByteBuddyAgent.install()
        val transformer = AgentBuilder.Default()
            .disableClassFormatChanges()
            .with(AgentBuilder.RedefinitionStrategy.RETRANSFORMATION)
            .with(AgentBuilder.RedefinitionStrategy.Listener.ErrorEscalating.FAIL_FAST)
            .with(AgentBuilder.Listener.StreamWriting.toSystemError().withErrorsOnly())
            .ignore(none())
            .type(namedOneOf(*watchedMethods.keys.toTypedArray()))
            .transform { builder, type, _, _, _ ->
                builder.visit(Advice.to(IoWatcher::class.java).on(watchedMethods.getValue(type.name)))
            }
            .installOn(instrumentation)
        System.getProperties()[LISTENER_KEY] = BiConsumer<String, Array<Any?>> { type, values ->
            if (Thread.currentThread() === thread) {
                if (type.startsWith("java.net.") || "Socket" in type) used.add(type)
                for (value in values) if ("$value".startsWith(folder)) used.add("$value")
            }
        }
        try {
            action()
        } finally {
            System.getProperties().remove(LISTENER_KEY)
            transformer.reset(instrumentation, AgentBuilder.RedefinitionStrategy.RETRANSFORMATION)
        }
        return used
    }

    /** This code is copied into the watched methods, so it can use only the JDK's classes. */
    @JvmStatic
    @Advice.OnMethodEnter
    @Suppress("UNCHECKED_CAST")
    fun onCall(
        @Advice.Origin("#t") type: String?,
        @Advice.This(optional = true) receiver: Any?,
        @Advice.AllArguments arguments: Array<Any?>?,
    ) {
        val listener = System.getProperties()?.get(LISTENER_KEY) as BiConsumer<String?, Array<Any?>?>? ?: return
        listener.accept(type, arrayOf(receiver))
        listener.accept(type, arguments)
    }
}
