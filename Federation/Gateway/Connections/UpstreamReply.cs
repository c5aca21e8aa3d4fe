using Protocol.Transport;

namespace Federation.Gateway.Connections;

/// <summary>A broker's answer, and the frame that has its slices. Disposed when the client's answer was sent, or when this answer is not used.</summary>
internal sealed class UpstreamReply<TResponse>(TResponse message, ReceivedFrame frame, AnswerBudget budget) : IDisposable
{
    private long _heldBytes = frame.Length;

    public TResponse Message => message;

    public void Dispose()
    {
        budget.Give(Interlocked.Exchange(ref _heldBytes, 0));
        frame.Dispose();
    }
}
