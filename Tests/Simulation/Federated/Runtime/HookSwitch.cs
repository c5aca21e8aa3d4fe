using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Tests.Simulation.Federated.Runtime;

/// <summary>Turns the hooks on and off for the calling thread. Works only in a process that runs on <see cref="PrivateRuntime"/>.</summary>
internal static class HookSwitch
{
    /// <summary>In the second half, the hook of a bug sets its entry when it is called.</summary>
    private static readonly nint[] Addresses = new nint[2 * HookAttribute.All.Count];

    public static Action<bool> Set { get; } = Connect();

    /// <summary>The bugs of which no hook has been called since <see cref="Choose"/>.</summary>
    public static IEnumerable<string> IdleBugs => HookAttribute.All.Index().Where(static one => one.Item.Target.Bug is not null)
        .GroupBy(static one => one.Item.Target.Bug!, static one => Addresses[HookAttribute.All.Count + one.Index])
        .Where(static calls => calls.All(static called => called == 0)).Select(static calls => calls.Key);

    /// <summary>Chooses the hooks that plant these bugs. Those of all other bugs get no address.</summary>
    public static void Choose(IReadOnlyList<string> bugs)
    {
        foreach (var (number, (target, hook)) in HookAttribute.All.Index())
        {
            Addresses[number] = target.Bug is null || bugs.Contains(target.Bug) ? hook.MethodHandle.GetFunctionPointer() : 0;
            Addresses[HookAttribute.All.Count + number] = 0;
        }
    }

    private static Action<bool> Connect()
    {
        // The first call measures its own speed, for which it needs the real clock.
        Thread.GetCurrentProcessorId();

        // It draws random numbers once, which only the first run would then lack.
        RuntimeHelpers.RunClassConstructor(typeof(Activity).TypeHandle);
        var table = typeof(object).Assembly.GetType(HookWeaver.Table, throwOnError: true)!;
        Choose(bugs: []);
        table.GetField(HookWeaver.Addresses)!.SetValue(null, Addresses);
        return table.GetMethod(HookWeaver.Switch)!.CreateDelegate<Action<bool>>();
    }
}
