using Loadtests.Requests;

namespace Tests.Unit.Load;

public sealed class RequestCountsTests
{
    [Fact]
    public void Events_of_one_row_are_added_and_one_that_was_not_counted_is_no_zero()
    {
        var rows = RequestCounts.OfKernel(
        [
            "# started on Sun Jan 10 11:15:40 2027",
            "",
            "3,,syscalls:sys_enter_sendto,1978303,100.00,,",
            "4,,syscalls:sys_enter_sendmsg,1978303,100.00,,",
            "<not counted>,,context-switches,0,100.00,,",
        ]).ToDictionary();
        Assert.Equal((7, double.NaN, double.NaN), (rows["system calls: sends"], rows["context switches"], rows["system calls"]));
    }

    [Fact]
    public void Metrics_give_the_requests_of_each_api_and_the_allocated_bytes()
    {
        const string Metrics = """
            # HELP dotnet_gc_allocated_bytes_total Bytes allocated on the managed heap.
            dotnet_gc_allocated_bytes_total 512
            broker_request_seconds_count{region="eu",api="Fetch"} 9
            broker_request_seconds_sum{region="eu",api="Fetch"} 0.5
            """;
        Assert.Equal([("allocated bytes", 512), ("requests to brokers: Fetch", 9)], RequestCounts.OfMetrics(Metrics));
    }
}
