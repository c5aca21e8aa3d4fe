using Hosting;

namespace Tests.Unit.Operations;

public class MetricWriterTests
{
    [Fact]
    public void Samples_have_the_labels_of_the_writer_and_their_own() => Assert.Equal(
        """
        # HELP requests_total Requests.
        # TYPE requests_total counter
        requests_total{region="eu"} 3
        # HELP wait_seconds Waits.
        # TYPE wait_seconds summary
        wait_seconds_count{region="eu",api="Fetch",phase="send"} 2
        wait_seconds_sum{region="eu",api="Fetch",phase="send"} 0.25

        """,
        Written("region=\"eu\"", static metrics =>
        {
            metrics.Write("requests_total", "counter", "Requests.", 3);
            metrics.Begin("wait_seconds", "summary", "Waits.");
            metrics.Sample("wait_seconds_count", 2, ("api", "Fetch"), ("phase", "send"));
            metrics.Sample("wait_seconds_sum", 0.25, ("api", "Fetch"), ("phase", "send"));
        }));

    [Fact]
    public void Without_labels_there_are_no_braces() => Assert.Equal("up 1\n", Written("", static metrics => metrics.Sample("up", 1)));

    [Fact]
    public void Backslashes_quotes_and_line_breaks_in_labels_are_escaped() =>
        Assert.Equal("""up{file="a\\b\"c\nd"} 1""" + "\n", Written("", static metrics => metrics.Sample("up", 1, ("file", "a\\b\"c\nd"))));

    private static string Written(string labels, Action<MetricWriter> write)
    {
        using var text = new StringWriter();
        write(new MetricWriter(text, labels));
        return text.ToString();
    }
}
