namespace Tests.Simulation.Federated.Checks;

/// <summary>The reasons for which a check accepts what its rule forbids. docs/internals/simulator.md describes them.</summary>
internal enum Excuse
{
    LastCopyOnLostDisk,
    LossWithoutReport,
    ForkAfterLostDisk,
    ForkOfReturnedTopic,
    DirectWriteInOldCopy,
    ForkAfterFailover,
    ForkAfterRetryOnKafka,
    ForkOfLateWrites,
    StoredTwice,
    MissingFromTransaction,
    BundleWithoutCut,
    BundleLostAllInput,
    ReadBeforeLostDisk,
    ReaderOutOfRange,
    CompactedMirrorCopiedAgain,
    SettingLostWithDisk,
    SchemaLostOrRepeated,
    EarlierCommitByClock,
    SecondReaderWithoutHandOver,
    RepeatedByFollowers,
    SkippedByFollowers,
    LowerEpochForFollowers,
}
