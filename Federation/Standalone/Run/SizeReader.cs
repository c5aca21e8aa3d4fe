using Kernel;
using QuotaService.Core.Quotas;

namespace Federation.Standalone.Run;

/// <summary>Reads `size`, which overrides what a process computes from its machine.</summary>
internal static class SizeReader
{
    private const int MaxProcessors = 4096;
    private const long MinMemoryBytes = 64 * 1024 * 1024;

    public static ProcessSize Read(ConfigNode root, MachineSize measured)
    {
        var section = root.Section("size");
        var machine = measured with
        {
            Processors = section.Number("processors", measured.Processors, 1, MaxProcessors),
            MemoryBytes = ReadMemory(section) ?? measured.MemoryBytes,
        };
        return SizeSetting.Own.Aggregate(ProcessSize.Of(machine), (size, setting) =>
            setting.Set(size, section.Number(setting.Name, setting.Get(size), setting.Min, setting.Max(machine))));
    }

    /// <summary>Reports sizes among Kafka's properties that are too large. Releases accepted them, so the process still starts.</summary>
    public static void CheckProperties(ConfigNode section, IReadOnlyDictionary<string, string> properties, MachineSize machine)
    {
        foreach (var setting in SizeSetting.OfKafka)
        {
            if (int.TryParse(properties.GetValueOrDefault(setting.Name), out var value) && setting.Max(machine) is var max && value > max)
            {
                section.Mistake(setting.Name, $"is {value}, but this broker uses at most {max}; write that or less", preventsStart: false);
            }
        }
    }

    private static long? ReadMemory(ConfigNode section)
    {
        if (section.Text("memory") is not { } text)
        {
            return null;
        }

        if (Quantity.TryParse(text, isRate: false, out var bytes, out _) && bytes >= MinMemoryBytes)
        {
            return bytes;
        }

        section.Mistake("memory", $"'{text}' is not a size from {MinMemoryBytes >> 20}MiB; write it as 16GiB");
        return null;
    }
}
