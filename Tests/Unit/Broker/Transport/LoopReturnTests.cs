using Protocol.Transport;
using Protocol.Transport.Loops;

namespace Tests.Unit.Transport;

public sealed class LoopReturnTests : IThreadPoolWorkItem
{
    private readonly TaskCompletionSource<(EventLoop?, string?)> _ran = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Work_continues_on_its_loop_in_its_tenants_time_whoever_ends_the_wait(bool endsOnLoop)
    {
        using var loops = new EventLoops(2);
        var (own, other, back) = (loops.Next(), loops.Next(), new LoopReturn(this));
        own.Post(Begin, "acme");
        Assert.Equal((own, "acme"), await _ran.Task.WaitAsync(Frames.Patience));

        void Begin()
        {
            back.Capture();
            (endsOnLoop ? own : other).Post(back.Post, "other");
        }
    }

    [Fact]
    public async Task The_pool_does_the_work_of_a_stopped_loop()
    {
        var back = new LoopReturn(this);
        using (var loops = new EventLoops(1))
        {
            loops.Next().Post(back.Capture);
        }

        back.Post();
        Assert.Equal((null, null), await _ran.Task.WaitAsync(Frames.Patience));
    }

    void IThreadPoolWorkItem.Execute() => _ran.SetResult((EventLoop.Current, EventLoop.Current?.Tenant));
}
