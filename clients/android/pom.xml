<?xml version="1.0" encoding="UTF-8"?>
<!-- Checks the library without the Android SDK. Run it through ./check. Apps use build.gradle.kts instead. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>engage</groupId>
  <artifactId>android-check</artifactId>
  <version>0</version>

  <properties>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <!-- The bytecode level of build.gradle.kts, which apps need. -->
    <maven.compiler.release>17</maven.compiler.release>
    <kotlin.version>2.5.0</kotlin.version>
    <kotlin.compiler.daemon>false</kotlin.compiler.daemon>
    <byte-buddy.version>1.18.18</byte-buddy.version>
  </properties>

  <dependencies>
    <dependency><groupId>org.jetbrains.kotlin</groupId><artifactId>kotlin-stdlib</artifactId><version>${kotlin.version}</version></dependency>
    <!-- The version in build.gradle.kts, which gives the reason. -->
    <dependency><groupId>com.squareup.okhttp3</groupId><artifactId>okhttp</artifactId><version>4.12.1</version></dependency>
    <dependency><groupId>junit</groupId><artifactId>junit</artifactId><version>4.13.2</version><scope>test</scope></dependency>
    <dependency><groupId>net.bytebuddy</groupId><artifactId>byte-buddy</artifactId><version>${byte-buddy.version}</version><scope>test</scope></dependency>
    <dependency><groupId>net.bytebuddy</groupId><artifactId>byte-buddy-agent</artifactId><version>${byte-buddy.version}</version><scope>test</scope></dependency>
    <dependency><groupId>org.robolectric</groupId><artifactId>robolectric</artifactId><version>4.19</version><scope>test</scope></dependency>
    <!-- Android 15 is the compileSdk of build.gradle.kts. -->
    <dependency><groupId>org.robolectric</groupId><artifactId>android-all</artifactId><version>15-robolectric-14663667-2</version><scope>provided</scope></dependency>
  </dependencies>

  <!-- Robolectric needs two AndroidX libraries from here. Listing Central first keeps all other requests there. -->
  <repositories>
    <repository><id>central</id><url>https://repo.maven.apache.org/maven2</url></repository>
    <repository><id>google</id><url>https://maven.google.com</url></repository>
  </repositories>

  <build>
    <directory>${output}</directory>
    <testSourceDirectory>${output}/examples</testSourceDirectory>
    <plugins>
      <plugin>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.8.0</version>
        <executions><execution><goals><goal>enforce</goal></goals></execution></executions>
        <configuration>
          <rules>
            <requireJavaVersion><version>25</version></requireJavaVersion>
            <requireMavenVersion><version>3.10</version></requireMavenVersion>
          </rules>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
        <executions>
          <execution>
            <id>tools</id>
            <phase>initialize</phase>
            <goals><goal>copy</goal></goals>
            <configuration>
              <artifactItems>
                <item><groupId>com.pinterest.ktlint</groupId><artifactId>ktlint-cli</artifactId><version>1.8.0</version><classifier>all</classifier><destFileName>ktlint.jar</destFileName></item>
                <item><groupId>org.robolectric</groupId><artifactId>android-all-instrumented</artifactId><version>15-robolectric-14663667-2-i7</version></item>
                <item><groupId>org.robolectric</groupId><artifactId>android-all-instrumented</artifactId><version>8.0.0_r4-robolectric-r1-i7</version></item>
              </artifactItems>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-antrun-plugin</artifactId>
        <version>3.2.0</version>
        <executions>
          <execution>
            <phase>initialize</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <unzip src="${androidx.test:monitor:aar}" dest="${output}/monitor" />
                <unzip src="${androidx.test.espresso:espresso-idling-resource:aar}" dest="${output}/idling" />
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.jetbrains.kotlin</groupId>
        <artifactId>kotlin-maven-plugin</artifactId>
        <version>${kotlin.version}</version>
        <configuration><jvmTarget>17</jvmTarget><args><arg>-Werror</arg></args></configuration>
        <executions>
          <execution>
            <id>library</id>
            <phase>process-sources</phase>
            <goals><goal>compile</goal></goals>
            <configuration><sourceDirs><dir>../kotlin</dir></sourceDirs></configuration>
          </execution>
          <execution>
            <id>tests</id>
            <phase>process-test-sources</phase>
            <goals><goal>test-compile</goal></goals>
            <configuration><sourceDirs><dir>tests</dir><dir>${output}/examples</dir></sourceDirs></configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <configuration>
          <proc>none</proc>
          <compilerArgs><arg>-Xlint:all,-classfile,-path</arg><arg>-Werror</arg></compilerArgs>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>animal-sniffer-maven-plugin</artifactId>
        <!-- The dependencies of 1.30.0 do not resolve. -->
        <version>1.29.1</version>
        <executions><execution><phase>process-classes</phase><goals><goal>check</goal></goals></execution></executions>
        <configuration>
          <signature><groupId>net.sf.androidscents.signature</groupId><artifactId>android-api-level-26</artifactId><version>8.0.0_r2</version></signature>
          <!-- Otherwise it would accept everything in android-all. -->
          <ignoreDependencies>false</ignoreDependencies>
          <ignores><ignore>kotlin.*</ignore><ignore>okhttp3.*</ignore><ignore>okio.*</ignore></ignores>
          <annotations><annotation>android.annotation.TargetApi</annotation></annotations>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>3.7.0</version>
        <configuration>
          <failIfNoTests>true</failIfNoTests>
          <!-- Robolectric loads a native library, and IoWatcher attaches an agent. -->
          <argLine>-XX:TieredStopAtLevel=1 --enable-native-access=ALL-UNNAMED -XX:+EnableDynamicAgentLoading -Djdk.attach.allowAttachSelf</argLine>
          <additionalClasspathElements>
            <element>${output}/monitor/classes.jar</element>
            <element>${output}/idling/classes.jar</element>
          </additionalClasspathElements>
          <systemPropertyVariables>
            <robolectric.offline>true</robolectric.offline>
            <robolectric.dependency.dir>${output}/dependency</robolectric.dependency.dir>
          </systemPropertyVariables>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
