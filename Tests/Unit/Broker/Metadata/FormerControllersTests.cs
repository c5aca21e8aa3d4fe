using Broker.Core.Metadata;
using Kernel.Machines;

namespace Tests.Unit.Metadata;

public class FormerControllersTests
{
    private static readonly TimeSpan Session = TimeSpan.FromSeconds(9);
    private readonly FormerControllers _former = new(Session);
    private readonly HashSet<int> _inService = [1, 2, 3];
    private Instant _now;

    /// <summary>Broker 1 is killed. Broker 2 succeeds it, and is replaced before it has fenced broker 1.</summary>
    [Fact]
    public void A_controller_that_was_replaced_counts_until_it_is_fenced()
    {
        Note(1);
        Note(-1);
        Note(2);
        Note(3);
        Assert.Equal([1, 2], Former());

        _inService.Remove(1);
        Note(3);
        _inService.Add(1);
        Note(3);
        Assert.Equal([2], Former());
    }

    [Fact]
    public void After_a_whole_session_a_controller_has_fenced_all_brokers_that_are_dead()
    {
        Note(1);
        Note(2);
        Assert.Equal([1], Former());
        _now += Session + TimeSpan.FromMilliseconds(1);
        Note(2);
        Assert.Equal([], Former());
        Note(3);
        Assert.Equal([2], Former());
    }

    private void Note(int controller) => _former.Note(controller, _inService.Contains, _now);

    private IEnumerable<int> Former() => Enumerable.Range(1, 3).Where(_former.Contains);
}
