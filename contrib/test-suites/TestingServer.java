package org.apache.curator.test;

import java.io.BufferedReader;
import java.io.Closeable;
import java.io.File;
import java.io.FileWriter;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.Writer;
import java.util.Properties;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Replaces the curator-test class of the same name, and starts the corrald in
 * PATH instead of ZooKeeper. Add this file to your test sources, which precede
 * curator-test in the class path.
 */
public class TestingServer implements Closeable {
    /** The system properties that ZooKeeper's server would have read. */
    private static final Pattern FOR_SERVERS = Pattern.compile(
            "zookeeper\\.(extendedTypesEnabled|skipACL|4lw\\.commands\\.whitelist"
            + "|DigestAuthenticationProvider\\.superDigest)"
            + "|znode\\.container\\..*|jute\\.maxbuffer|readonlymode\\.enabled");
    private static final Pattern SERVING =
            Pattern.compile("corrald: serving on .*:(\\d+)");

    private final InstanceSpec spec;
    private final Thread atExit = new Thread(this::end);
    private volatile Process process;
    private int port;

    public TestingServer() throws Exception {
        this(true);
    }

    public TestingServer(boolean start) throws Exception {
        this(-1, null, start);
    }

    public TestingServer(int port) throws Exception {
        this(port, null, true);
    }

    public TestingServer(int port, boolean start) throws Exception {
        this(port, null, start);
    }

    public TestingServer(int port, File directory) throws Exception {
        this(port, directory, true);
    }

    public TestingServer(int port, File directory, boolean start) throws Exception {
        this(new InstanceSpec(directory, port > 0 ? port : -1, -1, -1, true, -1), start);
    }

    public TestingServer(InstanceSpec spec, boolean start) throws Exception {
        this.spec = spec;
        port = spec.getPort();
        if (start) {
            start();
        }
    }

    public int getPort() {
        return port;
    }

    public String getConnectString() {
        return spec.getHostname() + ":" + port;
    }

    public File getTempDirectory() {
        return spec.getDataDirectory();
    }

    private File writeConfig() throws IOException {
        Properties keys = new Properties();
        keys.setProperty("dataDir", getTempDirectory().getAbsolutePath());
        keys.setProperty("clientPort", String.valueOf(port));
        keys.setProperty("clientPortAddress", spec.getHostname());
        keys.setProperty("admin.enableServer", "false");
        keys.setProperty("forceSync", "no");
        keys.setProperty("diskReserve", "0");
        if (spec.getTickTime() > 0) {
            keys.setProperty("tickTime", String.valueOf(spec.getTickTime()));
        }
        keys.setProperty("maxClientCnxns",
                String.valueOf(Math.max(0, spec.getMaxClientCnxns())));
        for (String name : System.getProperties().stringPropertyNames()) {
            if (FOR_SERVERS.matcher(name).matches()) {
                keys.setProperty(name, System.getProperty(name));
            }
        }
        spec.getCustomProperties().forEach(
                (name, value) -> keys.setProperty(name, String.valueOf(value)));
        getTempDirectory().mkdirs();
        File file = new File(getTempDirectory(), "zoo.cfg");
        try (Writer out = new FileWriter(file)) {
            keys.store(out, null);
        }
        return file;
    }

    /** Starts the server and waits until it accepts clients. */
    public synchronized void start() throws Exception {
        if (process != null) {
            return;
        }
        process = new ProcessBuilder("corrald", "--log-level", "warn", "--port",
                String.valueOf(port), writeConfig().getPath())
                .redirectError(ProcessBuilder.Redirect.INHERIT).start();
        Runtime.getRuntime().addShutdownHook(atExit);
        String line = new BufferedReader(
                new InputStreamReader(process.getInputStream())).readLine();
        Matcher serving = SERVING.matcher(String.valueOf(line));
        if (!serving.matches()) {
            stop();
            throw new IOException("corrald failed to start; see its standard error output");
        }
        port = Integer.parseInt(serving.group(1));
    }

    private void end() {
        Process running = process;
        if (running != null) {
            running.destroy();
        }
    }

    /** Stops the server. Its data and sessions are kept for the next start. */
    public synchronized void stop() throws IOException {
        if (process == null) {
            return;
        }
        end();
        boolean interrupted = false;
        while (process.isAlive()) {
            try {
                process.waitFor();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        process = null;
        try {
            Runtime.getRuntime().removeShutdownHook(atExit);
        } catch (IllegalStateException e) {
            // The JVM is shutting down, and another shutdown hook called this method.
        }
    }

    public synchronized void restart() throws Exception {
        stop();
        start();
    }

    @Override
    public void close() throws IOException {
        stop();
        if (spec.deleteDataDirectoryOnClose() && getTempDirectory().exists()) {
            DirectoryUtils.deleteRecursively(getTempDirectory().getCanonicalFile());
        }
    }
}
