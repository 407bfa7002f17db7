import java.sql.DriverManager;
import java.util.Scanner;

/** Connects with pgjdbc by the URL, username and password on standard input, and prints who it is. */
class Connect {
    public static void main(String[] arguments) throws Exception {
        var lines = new Scanner(System.in);
        var url = lines.nextLine();
        try (var connection = DriverManager.getConnection(url, lines.nextLine(), lines.nextLine());
                var found = connection.createStatement().executeQuery("SELECT current_user")) {
            found.next();
            System.out.println(found.getString(1));
        }
    }
}
