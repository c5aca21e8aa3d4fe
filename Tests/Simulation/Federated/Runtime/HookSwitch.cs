using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Tests.Simulation.Federated.Runtime;

/// <summary>Turns the hooks on and off for the calling thread. Works only in a process that runs on <see cref="PrivateRuntime"/>.</summary>
internal static class HookSwitch
{
    public static Action<bool> Set { get; } = Connect();

    private static Action<bool> Connect()
    {
        // The first call measures its own speed, for which it needs the real clock.
        Thread.GetCurrentProcessorId();

        // It draws random numbers once, which only the first run would then lack.
        RuntimeHelpers.RunClassConstructor(typeof(Activity).TypeHandle);
        var table = typeof(object).Assembly.GetType(HookWeaver.Table, throwOnError: true)!;
        var addresses = HookAttribute.All.Select(static one => one.Hook.MethodHandle.GetFunctionPointer()).ToArray();
        table.GetField(HookWeaver.Addresses)!.SetValue(null, addresses);
        return table.GetMethod(HookWeaver.Switch)!.CreateDelegate<Action<bool>>();
    }
}
