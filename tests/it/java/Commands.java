import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;

/** A verb that answers commands on stdin (see ../drivers/README.md). */
interface Commands {
    List<String> run(String[] words)
        throws ExecutionException, InterruptedException;

    default void serve() throws IOException {
        BufferedReader in =
            new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null; ) {
            List<String> answer = new ArrayList<>(List.of("ok"));
            try {
                answer.addAll(run(line.split("\t")));
                Driver.say(answer.toArray());
            } catch (ExecutionException | InterruptedException
                    | RuntimeException error) {
                error.printStackTrace();
                Driver.say("error", describe(error));
            }
        }
    }

    /** The classes of an exception and its causes, without a future's. */
    private static String describe(Throwable error) {
        if (error instanceof ExecutionException) {
            return describe(error.getCause());
        }
        return error.getClass().getSimpleName() + (error.getCause() == null
            ? "" : " from " + describe(error.getCause()));
    }
}
