using System.Runtime.CompilerServices;

namespace Broker.Core.Configs;

public static partial class TopicConfigs
{
    /// <summary>For programs that were compiled against version 0.2.0.</summary>
    [Obsolete("Use the overload with hasStore.")]
    [OverloadResolutionPriority(-1)]
    public static string? WhyIllegal(Func<string, string?> effective) => WhyIllegal(effective, hasStore: false);
}
