namespace Protocol.Transport.Loops;

/// <summary>A piece of work for an event loop. It is its own list node, so that posting allocates nothing; it may wait in one place at a time.</summary>
internal abstract class LoopWork
{
    /// <summary>The tenant whose share of the loop's time it uses. The loop reads it on its own thread, when it puts the work in line.</summary>
    public virtual string Tenant => LoopTenants.Own;

    /// <summary>The next one in whatever list it waits in.</summary>
    internal LoopWork? Next { get; set; }

    /// <summary>Called once for each time it was posted, on the loop's thread.</summary>
    public abstract void Run();
}

/// <summary>An action as work, for what is rare.</summary>
internal sealed class LoopAction(Action action, string tenant) : LoopWork
{
    public override string Tenant => tenant;

    public override void Run() => action();
}
