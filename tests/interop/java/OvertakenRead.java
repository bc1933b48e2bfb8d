// Sends a read and a write without waiting, for test_proxied_clients.py:
//
//     OvertakenRead HOSTS WRITE_SIZE
//
// Prints each change of the connection's state. After a line on the standard
// input, sends the requests and prints the type and the result of each.

import java.util.Scanner;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.api.BackgroundCallback;
import org.apache.curator.retry.RetryNTimes;

public class OvertakenRead {
    public static void main(String[] args) throws Exception {
        CuratorFramework curator = CuratorFrameworkFactory.newClient(
            args[0], 40000, 40000, new RetryNTimes(3, 100));
        curator.getConnectionStateListenable().addListener(
            (client, state) -> System.out.println(state));
        curator.start();
        curator.create().forPath("/data");
        System.out.println("ready");
        Scanner input = new Scanner(System.in);
        input.nextLine();
        BackgroundCallback print = (client, event) ->
            System.out.println(event.getType() + " " + event.getResultCode());
        curator.getData().inBackground(print).forPath("/data");
        curator.setData().inBackground(print).forPath(
            "/data", new byte[Integer.parseInt(args[1])]);
        input.hasNextLine();
        System.exit(0);
    }
}
