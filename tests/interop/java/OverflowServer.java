// Runs ZooKeeper with znodes whose child counters are about to overflow, until
// standard input is closed. Prints the port.
//
//     OverflowServer DATA_DIR PATH...
import java.io.File;
import java.net.InetSocketAddress;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.server.DataTree;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

public class OverflowServer {
    public static void main(String[] args) throws Exception {
        File directory = new File(args[0]);
        ZooKeeperServer server =
            new ZooKeeperServer(directory, directory, 2000);
        ServerCnxnFactory listener = ServerCnxnFactory.createFactory(
            new InetSocketAddress("127.0.0.1", 0), 0);
        listener.startup(server);
        DataTree tree = server.getZKDatabase().getDataTree();
        for (int i = 1; i < args.length; i++) {
            tree.createNode(args[i], new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE,
                            0, -1, 0, 0);
            tree.getNode(args[i]).stat.setCversion(Integer.MAX_VALUE - 4);
        }
        System.out.println("port " + listener.getLocalPort());
        System.in.read();
        System.exit(0);
    }
}
