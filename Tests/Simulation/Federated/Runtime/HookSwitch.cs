using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Tests.Simulation.Federated.Runtime;

/// <summary>Turns the hooks on and off for the calling thread. Works only in a process that runs on <see cref="PrivateRuntime"/>.</summary>
internal static class HookSwitch
{
    private static readonly nint[] Addresses = new nint[HookAttribute.All.Count];

    public static Action<bool> Set { get; } = Connect();

    /// <summary>Chooses the hooks that plant a bug. Those of all other bugs get no address.</summary>
    public static void Choose(string? bug)
    {
        foreach (var (number, (target, hook)) in HookAttribute.All.Index())
        {
            Addresses[number] = target.Bug is null || target.Bug == bug ? hook.MethodHandle.GetFunctionPointer() : 0;
        }
    }

    private static Action<bool> Connect()
    {
        // The first call measures its own speed, for which it needs the real clock.
        Thread.GetCurrentProcessorId();

        // It draws random numbers once, which only the first run would then lack.
        RuntimeHelpers.RunClassConstructor(typeof(Activity).TypeHandle);
        var table = typeof(object).Assembly.GetType(HookWeaver.Table, throwOnError: true)!;
        Choose(bug: null);
        table.GetField(HookWeaver.Addresses)!.SetValue(null, Addresses);
        return table.GetMethod(HookWeaver.Switch)!.CreateDelegate<Action<bool>>();
    }
}
