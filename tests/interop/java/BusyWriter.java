// The Java client of test_leader_faults.py, which describes the arguments, the
// commands and the requests.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

public class BusyWriter {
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
        if (code != 0 && code != KeeperException.Code.NONODE.intValue()) {
            failed = true;
        }
        permits.release();
    }

    void send(String parent, long number) {
        if (number % 20 == 9) {
            client.delete(String.format("%s/%d-%010d", parent, number + 1,
                                        number / 20 * 18 + 9), -1,
                          (code, path, context) -> complete(number, code, "-"),
                          null);
        } else if (number % 20 == 19) {
            client.sync(parent,
                        (code, path, context) -> complete(number, code, "-"),
                        null);
        } else {
            client.create(parent + "/" + number + "-", new byte[0],
                          ZooDefs.Ids.OPEN_ACL_UNSAFE,
                          CreateMode.PERSISTENT_SEQUENTIAL,
                          (code, path, context, name) ->
                              complete(number, code, name), null);
        }
    }

    void writeUntilStopped(String root) {
        failed = false;
        permits.acquireUninterruptibly();
        for (long number = 0; !stopped && !failed; number++) {
            send(root + "/" + stream, number);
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
