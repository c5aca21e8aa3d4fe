using System.Reflection;
using Tests.Simulation.Federated.Following;
using Tests.Simulation.Federated.Network;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Runtime;

/// <summary>
/// On simulated threads, the marked method runs in place of the named one. It has the same parameters, after one for `this`. A parameter
/// of the type object matches any class. See <see cref="HookWeaver"/>.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class HookAttribute(string type, string method, string assembly = HookAttribute.CoreLibrary) : Attribute
{
    public const string CoreLibrary = "System.Private.CoreLib";

    private static readonly Type[] Classes =
    [
        typeof(ClockHooks), typeof(ThreadHooks), typeof(RandomHooks), typeof(DiskHooks), typeof(NetworkHooks), typeof(SocketHooks),
        typeof(BusyTopics), typeof(LargeLogs), typeof(KafkaStandIn), typeof(StayingClients), typeof(BugHooks), typeof(RevertedFixes),
        typeof(ProtocolSteps),
    ];

    public HookAttribute(Type type, string method)
        : this(type.FullName!, method, type.Assembly.GetName().Name!)
    {
    }

    /// <summary>All hooks, in the same order in each process.</summary>
    public static IReadOnlyList<(HookAttribute Target, MethodInfo Hook)> All => field ??=
    [
        .. Classes
            .SelectMany(static hooks => hooks.GetMethods().Where(IsHook).OrderBy(static hook => hook.MetadataToken))
            .Select(static hook => (hook.GetCustomAttribute<HookAttribute>()!, hook)),
    ];

    public string Assembly => assembly;

    public string Type => type;

    public string Method => method;

    /// <summary>The named method still runs, after the hook.</summary>
    public bool OnlyObserves { get; set; }

    /// <summary>It also applies to threads that are not simulated.</summary>
    public bool IsGuard { get; set; }

    /// <summary>It applies only in runs with this bug.</summary>
    public string? Bug { get; set; }

    private static bool IsHook(MethodInfo method) => method.IsDefined(typeof(HookAttribute));
}
