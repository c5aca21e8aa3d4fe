using Federation.Standalone;

namespace Tests.Unit.Operations;

public sealed class DisposalTests
{
    [Fact]
    public async Task A_part_that_throws_does_not_leave_the_parts_before_it_open()
    {
        var closed = new List<string>();
        var failure = await Assert.ThrowsAsync<IOException>(() => Disposal.ReverseAsync([new Part("broker", closed), new Part("", closed), new Part("gateway", closed)]));
        Assert.Equal("broken", failure.Message);
        Assert.Equal(["gateway", "broker"], closed);
    }

    /// <summary>A part without a name throws.</summary>
    private sealed class Part(string name, List<string> closed) : IAsyncDisposable
    {
        public ValueTask DisposeAsync()
        {
            if (name.Length == 0)
            {
                throw new IOException("broken");
            }

            closed.Add(name);
            return default;
        }
    }
}
