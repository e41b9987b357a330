/**
 * A two-screen app with Engage. It signs in with a pasted token; a real app passes `getToken` and asks its own server.
 */
import AsyncStorage from "@react-native-async-storage/async-storage";
import { EngageProvider, EngageViews, useEngageState, useTrack } from "@engage/react-native";
import { type ReactNode, useState } from "react";
import { Button, Linking, Platform, StyleSheet, Text, TextInput } from "react-native";
import { SafeAreaProvider, SafeAreaView } from "react-native-safe-area-context";

/** The Android emulator reaches its host at 10.0.2.2. */
const DEFAULT_URL = Platform.OS === "android" ? "http://10.0.2.2:7400" : "http://127.0.0.1:7400";

interface Session {
  readonly url: string;
  readonly token: string;
}

function SignIn({ onSignIn }: { readonly onSignIn: (session: Session) => void }): ReactNode {
  const [url, setUrl] = useState(DEFAULT_URL);
  const [token, setToken] = useState("");
  return (
    <>
      <TextInput style={styles.field} autoCapitalize="none" placeholder="Node URL" value={url} onChangeText={setUrl} />
      <TextInput style={styles.field} autoCapitalize="none" placeholder="Token" value={token} onChangeText={setToken} />
      <Button title="Sign in" onPress={() => onSignIn({ url: url.trim(), token: token.trim() })} />
    </>
  );
}

function Screen({ name, navigate }: { readonly name: string; readonly navigate: (name: string) => void }): ReactNode {
  const state = useEngageState();
  const track = useTrack();
  const other = name === "Home" ? "Settings" : "Home";
  return (
    <>
      <Text>{`${name} (connection: ${state.name})`}</Text>
      <Button title={`Go to ${other}`} onPress={() => navigate(other)} />
      <Button title="Track a checkout" onPress={() => track("checkout", { total: 80 })} />
    </>
  );
}

export default function App(): ReactNode {
  const [session, setSession] = useState<Session>();
  const [screen, setScreen] = useState("Home");
  return (
    <SafeAreaProvider>
      <EngageProvider
        url={session?.url ?? DEFAULT_URL}
        user={session ? "example" : null}
        token={session?.token}
        storage={AsyncStorage}
        appVersion="1.0.0"
        screen={screen}
      >
        <SafeAreaView style={styles.page}>
          {session ? <Screen name={screen} navigate={setScreen} /> : <SignIn onSignIn={setSession} />}
          {session && <Button title="Sign out" onPress={() => setSession(undefined)} />}
        </SafeAreaView>
        <EngageViews onOpenUrl={(url) => (url.startsWith("/") ? setScreen(url.slice(1)) : Linking.openURL(url))} />
      </EngageProvider>
    </SafeAreaProvider>
  );
}

const styles = StyleSheet.create({
  page: { flex: 1, gap: 16, justifyContent: "center", padding: 24 },
  field: { borderWidth: 1, borderColor: "#888", borderRadius: 8, padding: 12 },
});
