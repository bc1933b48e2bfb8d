// The Java client of busy_writers.py, which describes the arguments, the
// commands and the requests.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.apache.zookeeper.AsyncCallback.VoidCallback;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

public class BusyWriter {
    static final EnumSet<Code> EXPECTED_CODES =
        EnumSet.of(Code.OK, Code.NONODE, Code.BADVERSION, Code.NODEEXISTS);
    static final boolean READS = System.getenv("READS") != null;
    static volatile boolean stopped;

    final String stream;
    final ZooKeeper client;
    final int depth;
    final Semaphore permits;
    volatile boolean failed;

    BusyWriter(String[] fields) throws Exception {
        stream = fields[0] + ".0";
        client = new ZooKeeper(fields[1], 40000, event -> { });
        depth = Integer.parseInt(fields[2]);
        permits = new Semaphore(depth);
    }

    void waitUntilConnected() throws Exception {
        while (true) {
            try {
                client.exists("/", false);
                return;
            } catch (KeeperException.ConnectionLossException error) {
                Thread.sleep(20);
            }
        }
    }

    void complete(long number, int code, String path) {
        System.out.println(stream + " " + number + " " + code + " " + path);
        if (!EXPECTED_CODES.contains(Code.get(code))) {
            failed = true;
        }
        permits.release();
    }

    void create(String path, CreateMode mode, long number) {
        client.create(path, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, mode,
                      (code, requested, context, name) ->
                          complete(number, code, name), null);
    }

    void send(String root, long number) {
        String parent = root + "/" + stream, contended = root + "/contended";
        VoidCallback done =
            (code, path, context) -> complete(number, code, "-");
        switch ((int) (number % 20)) {
        case 9:
            String next = String.format("%s/%d-%010d", parent, number + 1,
                                        number / 20 * 15 + 9);
            if (READS) {
                client.getData(next, false,
                               (code, path, context, data, stat) ->
                                   complete(number, code, "-"), null);
            } else {
                client.delete(next, -1, done, null);
            }
            break;
        case 11:
            create(contended, CreateMode.PERSISTENT, number);
            break;
        case 14:
            client.setData(contended, new byte[0], 0,
                           (code, path, context, stat) ->
                               complete(number, code, "-"), null);
            break;
        case 17:
            client.delete(contended, -1, done, null);
            break;
        case 19:
            client.sync(parent, done, null);
            break;
        default:
            create(parent + "/" + number + "-",
                   CreateMode.PERSISTENT_SEQUENTIAL, number);
        }
    }

    void writeUntilStopped(String root) {
        failed = false;
        permits.acquireUninterruptibly();
        for (long number = 0; !stopped && !failed; number++) {
            send(root, number);
            permits.acquireUninterruptibly();
        }
        permits.acquireUninterruptibly(depth - 1);
        permits.release(depth);
    }

    public static void main(String[] args) throws Exception {
        BufferedReader input =
            new BufferedReader(new InputStreamReader(System.in));
        List<BusyWriter> writers = new ArrayList<>();
        for (String argument : args) {
            writers.add(new BusyWriter(argument.split(",")));
        }
        while (true) {
            for (BusyWriter writer : writers) {
                writer.waitUntilConnected();
            }
            System.out.println("idle");
            String root = input.readLine();
            if (root == null) {
                return;
            }
            stopped = false;
            List<Thread> threads = new ArrayList<>();
            for (BusyWriter writer : writers) {
                threads.add(new Thread(() -> writer.writeUntilStopped(root)));
            }
            threads.forEach(Thread::start);
            input.readLine();
            stopped = true;
            for (Thread thread : threads) {
                thread.join();
            }
        }
    }
}
