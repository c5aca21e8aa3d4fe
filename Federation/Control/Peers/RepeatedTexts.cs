using Protocol.Contracts.Peers;

namespace Federation.Control.Peers;

/// <summary>Keeps the mirrors in a region's report small: the partitions of a topic share its name, and while a link is down, all have the same error.</summary>
internal static class RepeatedTexts
{
    /// <summary>Removes the texts that the previous entry has too.</summary>
    public static void Omit(IList<MirrorStatus> mirrors)
    {
        for (var at = mirrors.Count - 1; at > 0; at--)
        {
            var (previous, mirror) = (mirrors[at - 1], mirrors[at]);
            if (mirror.Topic == previous.Topic && mirror.Source == previous.Source)
            {
                (mirror.Topic, mirror.Source, mirror.SameTopic) = ("", "", true);
            }

            if (mirror.HasError && previous.HasError && mirror.Error == previous.Error)
            {
                mirror.ClearError();
                mirror.SameError = true;
            }
        }
    }

    /// <summary>Puts the omitted texts back, and returns the list.</summary>
    public static IList<MirrorStatus> Restore(IList<MirrorStatus> mirrors)
    {
        for (var at = 1; at < mirrors.Count; at++)
        {
            var (previous, mirror) = (mirrors[at - 1], mirrors[at]);
            if (mirror.SameTopic)
            {
                (mirror.Topic, mirror.Source) = (previous.Topic, previous.Source);
            }

            if (mirror.SameError)
            {
                mirror.Error = previous.Error;
            }
        }

        return mirrors;
    }
}
