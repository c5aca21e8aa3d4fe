using Kernel.Machines;

namespace Broker.Core.Metadata;

/// <summary>
/// The brokers that were the controller before, as one broker has seen it. A controller that was replaced has usually failed, so the next one must find out soon whether it
/// is alive. If the next one is replaced itself before that, its successor must still know. So a former controller counts until it was fenced, or until one controller has
/// been in office for a whole session: by then it has fenced every broker that sends no heartbeats. Every broker has this object, and calls it at intervals.
/// </summary>
/// <param name="sessionTimeout">broker.session.timeout.ms.</param>
internal sealed class FormerControllers(TimeSpan sessionTimeout)
{
    private readonly HashSet<int> _nodes = [];
    private int _present = -1;
    private Instant _since;

    /// <summary>Whether the broker was the controller before the present one.</summary>
    public bool Contains(int nodeId) => nodeId != _present && _nodes.Contains(nodeId);

    /// <summary>Notes which broker is the controller now; -1: none is known.</summary>
    /// <param name="isInService">Whether a broker is registered and not fenced.</param>
    public void Note(int controller, Func<int, bool> isInService, Instant now)
    {
        if (controller != _present)
        {
            (_present, _since) = (controller, now);
        }
        else if (controller >= 0 && now - _since > sessionTimeout)
        {
            _nodes.Clear();
        }

        _nodes.RemoveWhere(nodeId => !isInService(nodeId));
        if (controller >= 0)
        {
            _nodes.Add(controller);
        }
    }
}
