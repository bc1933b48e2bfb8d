// Sends the writes of availability.py with ZooKeeper's Java client. That module
// describes the arguments and the output.

import java.io.IOException;
import java.io.OutputStream;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;

public class ZooKeeperWriter {
    static final int SESSION_TIMEOUT_MS = 30000;
    static final byte[] VALUE = new byte[100];
    static final Semaphore completed = new Semaphore(0);

    static void write(ZooKeeper client, String path, int index) {
        long start = System.nanoTime();
        client.setData(path, VALUE, -1, (code, samePath, context, stat) -> {
            System.out.println(index + " " + start + " " + System.nanoTime()
                + " " + (code == 0 ? "ok" : Code.get(code)));
            completed.release();
        }, null);
    }

    static void readInput() {
        try {
            System.in.transferTo(OutputStream.nullOutputStream());
        } catch (IOException e) {
            e.printStackTrace();
        }
    }

    public static void main(String[] args) throws Exception {
        ZooKeeper[] clients = new ZooKeeper[Integer.parseInt(args[2])];
        for (int i = 0; i < clients.length; i++) {
            clients[i] = new ZooKeeper(args[0], SESSION_TIMEOUT_MS, event -> {});
            clients[i].create(args[1] + i, VALUE, ZooDefs.Ids.OPEN_ACL_UNSAFE,
                CreateMode.PERSISTENT);
        }
        Thread input = new Thread(ZooKeeperWriter::readInput);
        input.start();
        long intervalNs = 1_000_000_000L / Integer.parseInt(args[3]);
        long due = System.nanoTime();
        int sent = 0;
        for (; input.isAlive(); sent++) {
            due += intervalNs;
            LockSupport.parkNanos(due - System.nanoTime());
            int index = sent % clients.length;
            write(clients[index], args[1] + index, index);
        }
        completed.acquire(sent);
        System.exit(0);
    }
}
