using Federation.Control.Onboarding;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Onboarding;

/// <summary>Which unfinished set-ups region eu continues, and when.</summary>
public sealed class ResumeScheduleTests
{
    private readonly FederationLedger _ledger = Accounts.Ledger();
    private readonly ResumeSchedule _schedule = new(new RegionId("eu"), firstPause: TimeSpan.FromSeconds(5), takeOverAfter: TimeSpan.FromSeconds(30));

    [Fact]
    public void Pauses_grow_until_a_step_is_finished()
    {
        Begin("eu");
        var attempts = Enumerable.Range(0, 200).Where(second => _schedule.IsDue(_ledger.Image.Onboardings["acme"], At(second))).ToArray();
        Assert.Equal([0, 5, 15, 35, 75, 135, 195], attempts);
        _ledger.Do(new FederationCommand.NoteVerified("acme", "eu"));
        Assert.True(_schedule.IsDue(_ledger.Image.Onboardings["acme"], At(200)));
    }

    [Fact]
    public void The_leader_continues_for_a_region_that_was_silent_without_a_break()
    {
        Begin("us");
        Assert.False(Continues(isSilent: true, 0));
        Assert.False(Continues(isSilent: true, 29));
        Assert.False(Continues(isSilent: false, 30));
        Assert.False(Continues(isSilent: true, 40));
        Assert.False(Continues(isSilent: true, 69));
        Assert.True(Continues(isSilent: true, 70));

        // A node that does not lead waits, and after it leads again, it waits the whole time.
        Assert.Empty(_schedule.Find(_ledger.Image, answers: null, At(80)));
        Assert.False(Continues(isSilent: true, 90));
    }

    [Fact]
    public void Complete_set_ups_are_left_alone()
    {
        Begin("eu");
        Assert.True(Continues(isSilent: false, 0));
        _ledger.Do(new FederationCommand.NoteVerified("acme", "eu"));
        _ledger.Do(new FederationCommand.NoteVerified("acme", "us"));
        _ledger.Do(new FederationCommand.CompleteOnboarding("acme"));
        Assert.False(Continues(isSilent: false, 1));
    }

    [Fact]
    public void Only_the_active_control_node_continues_for_another_process_of_its_region_and_only_after_a_request_has_ended()
    {
        var schedules = ((string[])["a", "b", "c"]).Select(node =>
        {
            _ledger.Do(new FederationCommand.AnnounceNode("eu", node, new Dictionary<string, string> { ["control"] = $"http://{node}:1" }));
            return new ResumeSchedule(new("eu"), TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(30)) { Node = node };
        }).ToList();
        Begin(schedules[1].CoordinatorIn(_ledger.Image));
        int[] Found(int second) => [.. schedules.Select(schedule => schedule.Find(_ledger.Image, static _ => false, At(second)).Count)];
        Assert.Equal([0, 1, 0], Found(0));
        Assert.Equal([0, 1, 0], Found(59));
        Assert.Equal([1, 1, 0], Found(60));
    }

    private static Instant At(int second) => new Instant(0) + TimeSpan.FromSeconds(second);

    private void Begin(string coordinator) => _ledger.Do(new FederationCommand.StartOnboarding("acme", [], null, [], [], coordinator));

    private bool Continues(bool isSilent, int second) => _schedule.Find(_ledger.Image, _ => !isSilent, At(second)).Count == 1;
}
